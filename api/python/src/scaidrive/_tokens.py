"""Token exchange (RFC 8693), with renewal before expiry."""

import threading
import time
from dataclasses import replace
from datetime import datetime, timezone
from urllib.parse import urlencode

from ._errors import TokenExchangeError
from ._http import Session, TokenSource, read_json, without_none
from ._models import Token

GRANT_TYPE = "urn:ietf:params:oauth:grant-type:token-exchange"
ACCESS_TOKEN_TYPE = "urn:ietf:params:oauth:token-type:access_token"
USER_TYPE = "urn:scaidrive:token-type:user"
RENEWAL_FRACTION = 0.8


class ExchangedTokens:
    """A token source that exchanges the tokens of `source`, for `user` if there is one."""

    def __init__(
        self, session: Session, source: TokenSource, user: str | None, limits: dict[str, object]
    ) -> None:
        self._session, self._source = replace(session, tokens=None), source
        self._user, self._limits = user, without_none(limits)
        self._lock = threading.Lock()
        self._renew()

    def __call__(self, rejected: str | None) -> Token:
        with self._lock:
            if rejected == self._token.access_token or time.time() >= self._renew_at:
                self._renew()
            return self._token

    def _renew(self) -> None:
        source = self._source(None).access_token
        try:
            self._exchange(source)
        except TokenExchangeError as error:
            # The source may have ended early, and may be renewable itself.
            is_about_source = error.code in ("invalid_grant", "invalid_request")
            if not is_about_source or (renewed := self._source(source).access_token) == source:
                raise
            self._exchange(renewed)

    def _exchange(self, source: str) -> None:
        form = {"grant_type": GRANT_TYPE, **self._limits}
        if self._user is None:
            form |= {"subject_token": source, "subject_token_type": ACCESS_TOKEN_TYPE}
        else:
            form |= {"subject_token": self._user, "subject_token_type": USER_TYPE}
            form |= {"actor_token": source, "actor_token_type": ACCESS_TOKEN_TYPE}
        requested_at = time.time()
        response = self._session.send(
            "POST",
            "/auth/token",
            body=urlencode(form).encode(),
            headers={"Content-Type": "application/x-www-form-urlencoded"},
            is_repeatable=True,
        )
        issued = read_json(response)
        expires_at = datetime.fromtimestamp(requested_at + issued["expires_in"], timezone.utc)
        self._token = Token(issued["access_token"], expires_at)
        self._renew_at = requested_at + RENEWAL_FRACTION * issued["expires_in"]
