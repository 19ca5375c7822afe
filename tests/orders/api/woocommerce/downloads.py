"""Download the plugin as a manager."""

import re
import subprocess
from io import BytesIO
from zipfile import ZipFile

from django.conf import settings

from tests.support.shops.users import member_of

PAGE = "/orders/store/plugin"


def download(merchant, web=""):
    manager = member_of(merchant, "manager")
    manager = manager.at(web) if web else manager
    return manager.send(PAGE, manager.form(PAGE)).content


def released_download(merchant, web):
    """Return the plugin as Sarvex 0.5.0 built it."""
    tree = "0d5a07ec:orders/stores/woocommerce/plugin"
    command = ["git", "archive", "--format=zip", "--prefix=sarvex/", tree]
    content = BytesIO(subprocess.check_output(command, cwd=settings.BASE_DIR))
    constants = f"URL = '{web}', MERCHANT = '{merchant.id}', KEY = '{key_in(download(merchant))}'"
    with ZipFile(content, "a") as archive:
        archive.writestr("sarvex/config.php", f"<?php namespace Sarvex; const {constants};")
    return content.getvalue()


def key_in(archive):
    config = ZipFile(BytesIO(archive)).read("sarvex/config.php").decode()
    return re.search(r"svx_store_[\w-]+", config)[0]
