"""Token exchange (RFC 8693), with renewal before expiry."""

import time
from dataclasses import replace
from datetime import datetime, timezone
from typing import Any
from urllib.parse import urlencode

from ._errors import TokenExchangeError
from ._http import Session, TokenSource, read_json, without_none
from ._models import Token

GRANT_TYPE = "urn:ietf:params:oauth:grant-type:token-exchange"
ACCESS_TOKEN_TYPE = "urn:ietf:params:oauth:token-type:access_token"
USER_TYPE = "urn:scaidrive:token-type:user"
RENEWAL_FRACTION = 0.8
LIFETIME_SECONDS_MAX = 3600


class ExchangedTokens:
    """A token source that exchanges the tokens of `source`, for `user` if there is one."""

    def __init__(
        self,
        session: Session,
        source: TokenSource,
        user: str | None,
        limits: dict[str, object],
        seconds: int | None,
    ) -> None:
        self._session, self._source = replace(session, tokens=None), source
        self.user, self._limits = user, limits
        # The default is the maximum, which the server shortens to fit the source.
        self._seconds = None if seconds == LIFETIME_SECONDS_MAX else seconds
        self._lock = session.runtime.lock()
        self._token, self._renew_at = Token(""), 0.0

    async def __call__(self, rejected: str | None) -> Token:
        async with self._lock:
            if rejected == self._token.access_token or time.time() >= self._renew_at:
                await self._renew()
            return self._token

    async def _renew(self) -> None:
        requested_at = time.time()
        try:
            issued = await self._exchange_current()
        except TokenExchangeError as error:
            seconds = self._seconds or 0
            if error.code != "invalid_request" or not 0 < seconds < LIFETIME_SECONDS_MAX:
                raise
            # The source may expire sooner. Without `expires_in`, the token ends with it.
            issued = await self._exchange((await self._source(None)).access_token, None)
            if issued["expires_in"] > seconds:
                raise
        expires_at = datetime.fromtimestamp(requested_at + issued["expires_in"], timezone.utc)
        self._token = Token(issued["access_token"], expires_at)
        self._renew_at = requested_at + RENEWAL_FRACTION * issued["expires_in"]

    async def _exchange_current(self) -> Any:
        source = (await self._source(None)).access_token
        try:
            return await self._exchange(source, self._seconds)
        except TokenExchangeError as error:
            # The source may have ended early, and may be renewable itself.
            is_about_source = error.code in ("invalid_grant", "invalid_request")
            renewed = (await self._source(source)).access_token if is_about_source else source
            if renewed == source:
                raise
            return await self._exchange(renewed, self._seconds)

    async def _exchange(self, source: str, seconds: int | None) -> Any:
        form = without_none({"grant_type": GRANT_TYPE, "expires_in": seconds, **self._limits})
        if self.user is None:
            form |= {"subject_token": source, "subject_token_type": ACCESS_TOKEN_TYPE}
        else:
            form |= {"subject_token": self.user, "subject_token_type": USER_TYPE}
            form |= {"actor_token": source, "actor_token_type": ACCESS_TOKEN_TYPE}
        response = await self._session.send(
            "POST",
            "/auth/token",
            body=urlencode(form).encode(),
            headers={"Content-Type": "application/x-www-form-urlencoded"},
            is_repeatable=True,
        )
        return read_json(response)
