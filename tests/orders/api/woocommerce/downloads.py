"""Download the plugin as a manager."""

import re
from io import BytesIO
from zipfile import ZipFile

from tests.support.shops.users import member_of

PAGE = "/orders/store/plugin"


def download(merchant, web=""):
    manager = member_of(merchant, "manager")
    manager = manager.at(web) if web else manager
    return manager.send(PAGE, manager.form(PAGE)).content


def key_in(archive):
    config = ZipFile(BytesIO(archive)).read("sarvex/config.php").decode()
    return re.search(r"svx_store_[\w-]+", config)[0]
