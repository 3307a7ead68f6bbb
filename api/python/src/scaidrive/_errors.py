"""The package's exceptions, and their construction from error responses."""

import re
from typing import Any

import httpx

from ._models import File

RETRY_AFTER_SECONDS_MAX = 120


class ScaiDriveError(Exception):
    """The base class of this package's exceptions."""


class NetworkError(ScaiDriveError):
    """No complete response arrived. A write may or may not have taken effect."""


class IntegrityError(ScaiDriveError):
    """Content does not match its hash, or a local file changed during its transfer."""


class BatchError(ScaiDriveError):
    """A call stored `files`, but not the items in `errors`. The keys of both are paths."""

    def __init__(self, files: dict[str, File], errors: dict[str, Exception]) -> None:
        super().__init__(files, errors)
        self.files, self.errors = files, errors

    def __str__(self) -> str:
        path, error = next(iter(self.errors.items()))
        return f"{len(self.errors)} failed and {len(self.files)} stored. {path!r}: {error}"


class ApiError(ScaiDriveError):
    """The server rejected a request. Branch on the subclass, `code` or `reason`, not the text."""

    status: int = 0
    code: str | None = None
    """The API's or OAuth's error code. `None` if the response came from a proxy."""
    request_id: str | None = None
    retry_after: int | None = None
    """The seconds that the server asked the client to wait."""
    details: dict[str, Any]
    """The response's `error` object, with fields such as `conflict` and `history_replaced`."""

    @property
    def reason(self) -> str | None:
        """The cause, such as `file_locked`. `None` from OAuth and proxies."""
        return self.details.get("reason")

    @property
    def params(self) -> dict[str, Any]:
        """The values that belong to `reason`. Any of them may be absent."""
        return dict(self.details.get("params") or {})


class AuthenticationError(ApiError):
    """The token is invalid, expired or revoked."""


class TokenExchangeError(ApiError):
    """The server refused to issue a token. `code` is OAuth's, such as `invalid_target`."""


class PermissionDeniedError(ApiError):
    """A permission or scope is missing, or a hold forbids the change."""


class NotFoundError(ApiError):
    """The item does not exist, is in the trash, or is not visible with this token."""


class ConflictError(ApiError):
    """The request contradicts the current state."""


class NameConflictError(ConflictError):
    """The folder already has an item with this name."""


class VersionConflictError(ConflictError):
    """The file has a newer version. The upload is kept in the conflict `details["conflict"]`."""


class CursorExpiredError(ApiError):
    """The change feed cannot continue from this cursor. Call `ChangeFeed.reset`."""


class ValidationError(ApiError):
    """The request is malformed or exceeds a limit."""


class LockedError(ApiError):
    """Another user has locked the item."""


class RateLimitedError(ApiError):
    """A rate limit still applied after all retries."""


class QuotaExceededError(ApiError):
    """A quota or budget is used up."""


class IndexBehindError(ApiError):
    """The search index did not reach the awaited write in time."""


class UnavailableError(ApiError):
    """The server, or a system behind it, still failed after all retries."""


_BY_CODE: dict[str, type[ApiError]] = {
    "CURSOR_EXPIRED": CursorExpiredError,
    "INDEX_BEHIND": IndexBehindError,
    "NAME_CONFLICT": NameConflictError,
    "TRASHED": NotFoundError,
    "VERSION_CONFLICT": VersionConflictError,
}
_BY_STATUS: dict[int, type[ApiError]] = {
    400: ValidationError,
    401: AuthenticationError,
    403: PermissionDeniedError,
    404: NotFoundError,
    409: ConflictError,
    412: ConflictError,
    413: ValidationError,
    422: ValidationError,
    423: LockedError,
    429: RateLimitedError,
    503: UnavailableError,
    507: QuotaExceededError,
}
# A file in a batch has an error code, but no status of its own.
_STATUS_BY_CODE = {
    "PERMISSION_DENIED": 403,
    "LEGAL_HOLD_BLOCKED_DELETION": 403,
    "RETENTION_BLOCKED_DELETION": 403,
    "NOT_FOUND": 404,
    "NAME_CONFLICT": 409,
    "VERSION_CONFLICT": 409,
    "TRASHED": 410,
    "PAYLOAD_TOO_LARGE": 413,
    "VALIDATION": 422,
    "LOCKED": 423,
    "UNAVAILABLE": 503,
    "BUDGET_EXCEEDED": 507,
    "QUOTA_EXCEEDED": 507,
}
# Advice for common mistakes: the error's code, a pattern for the request's path, and the text.
_HINTS = [
    ("NOT_FOUND", r"/folders?/shr_", "A share has its own methods, such as `delete_share`."),
    ("NOT_FOUND", r"/(files?|folders?)/(?!fil_|fld_|root|batch)", "Pass an id; `find` gets one."),
    ("NOT_FOUND", r"/users/(?!usr_|me\b)", "Pass an id; `users(search=...)` looks up an address."),
    ("NOT_FOUND", r"/groups/(?!grp_)", "Pass an id; `groups` lists names."),
    ("NOT_FOUND", r"/tenants/(?!tnt_)", "Pass an id; `tenants` lists names."),
    ("NOT_FOUND", r"/trash/(file|folder)/", "It must be in the trash, where `delete` puts it."),
    ("NAME_CONFLICT", r"/(files|folders|uploads)", "By default, names in a share ignore case."),
]


def _message(detail: str, code: str, response: httpx.Response) -> str:
    path = response.request.url.raw_path.decode().partition("?")[0]
    for hinted_code, pattern, hint in _HINTS:
        if code == hinted_code and re.search(pattern, path):
            return f"{detail} {hint} ({code})"
    return f"{detail} ({code})"


def error_from_response(response: httpx.Response) -> ApiError:
    """Converts an error response of the API, the OAuth endpoint or a proxy."""
    status = response.status_code
    kind = _BY_STATUS.get(status, UnavailableError if status >= 500 else ApiError)
    try:
        body = response.json()
    except ValueError:
        body = None
    details = body.get("error") if isinstance(body, dict) else None
    if isinstance(details, dict) and "code" in details:
        kind, message = _BY_CODE.get(details["code"], kind), _describe(body.get("detail"))
    elif isinstance(details, str):
        kind = kind if status == 429 or status >= 500 else TokenExchangeError
        message, details = body.get("error_description", ""), {"code": details}
    else:
        message, details = f"{response.request.url.host} responded with status {status}.", {}
        if response.is_redirect:
            message += f" It redirects to {response.headers.get('location')}; use that address."
    code = details.get("code")
    error = kind(_message(message, code, response) if code else message)
    error.status, error.code, error.details = status, code, details
    error.request_id = response.headers.get("x-request-id")
    if (seconds := response.headers.get("retry-after", "")).isdecimal():
        error.retry_after = min(int(seconds), RETRY_AFTER_SECONDS_MAX)
    return error


def error_from_result(details: dict[str, Any], response: httpx.Response) -> ApiError:
    """Converts the error of a file that a batch did not store."""
    code, status = details["code"], _STATUS_BY_CODE.get(details["code"], 0)
    kind = _BY_CODE.get(code, _BY_STATUS.get(status, ApiError))
    error = kind(_message(details["detail"], code, response))
    error.status, error.code, error.details = status, code, details
    error.request_id = response.headers.get("x-request-id")
    return error


def spelling_conflict(other: str) -> ApiError:
    """Returns the error for a path of a batch that names the same file as an earlier one."""
    message = f"The path differs from {other!r} only in case or Unicode form. Rename one of them."
    return name_conflict(message)


def name_conflict(message: str) -> ApiError:
    return _own_error("NAME_CONFLICT", message)


def hidden_parent(item_id: str) -> ApiError:
    """Returns the error for an item of a tree whose folder is not readable."""
    message = f"It is in a folder that you may not read. Download {item_id} by itself."
    return _own_error("PERMISSION_DENIED", message)


def token_resource_gone(resource_type: str) -> ApiError:
    """Returns the error for a token whose share, folder or file is out of reach."""
    message = f"The token's {resource_type} is gone: it was deleted, or the user lost access to it."
    return _own_error("NOT_FOUND", message)


def _own_error(code: str, message: str) -> ApiError:
    """Returns an error that the client has found, in the form of the server's."""
    status = _STATUS_BY_CODE[code]
    error = _BY_CODE.get(code, _BY_STATUS[status])(f"{message} ({code})")
    error.status, error.code, error.details = status, code, {"code": code}
    return error


def _describe(detail: Any) -> str:
    if not isinstance(detail, list):
        return str(detail)
    fields = ((".".join(map(str, field["loc"][1:])), field["msg"]) for field in detail)
    return "; ".join(f"{path}: {message}" if path else message for path, message in fields)
