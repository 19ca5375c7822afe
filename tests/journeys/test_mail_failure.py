"""A manager learns on the Orders page that the mail server accepts no emails."""

from __future__ import annotations

import pytest

from tests.journeys.browser import WIDTHS
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.servers import ACCEPTS
from tests.orders.mails.test_mailer import queue, retry, run_mailer
from tests.support.shops.users import member_of

NOTICE = "Emails are not being sent."


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_the_notice_lasts_until_mail_works_again(acme, order, mails, visit, size):
    visitor = visit(size=size)
    member_of(acme, "manager").enter(visitor)
    mails.reply_to_sender = "530 5.7.0 Authentication required"
    queue(acme)
    run_mailer()

    visitor.go("/orders/")
    visitor.see(NOTICE)
    visitor.examine()
    visitor.show("mail-failing")

    mails.reply_to_sender = ACCEPTS
    retry(acme)
    visitor.go("/orders/")

    assert NOTICE not in visitor.text
