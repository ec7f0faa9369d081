"""A Hrana stream over HTTP: the state of one SQLite connection. It never resends a request; that is rq-proxy's job."""

import base64
import contextlib
import http.client
import json
import selectors
import sqlite3
import ssl
import time
from typing import Any
from urllib.parse import urlsplit

Json = dict[str, Any]

# The classes that Python's sqlite3 module raises for these result codes. All others are OperationalError.
ERRORS: dict[str, type[sqlite3.Error]] = {
    "SQLITE_CONSTRAINT": sqlite3.IntegrityError,
    "SQLITE_MISMATCH": sqlite3.IntegrityError,
    "SQLITE_TOOBIG": sqlite3.DataError,
    "SQLITE_CORRUPT": sqlite3.DatabaseError,
    "SQLITE_RANGE": sqlite3.ProgrammingError,
}

# From OpenSSL.
ERR_CERT_NOT_YET_VALID, ERR_CERT_HAS_EXPIRED, FLAG_NO_CHECK_TIME = 9, 10, 0x200000


def error(code: str, message: str) -> sqlite3.Error:
    """The exception for a Hrana error. Its sqlite_errorname is the code."""
    exception = ERRORS.get("_".join(code.split("_")[:2]), sqlite3.OperationalError)(message)
    exception.sqlite_errorname = code
    return exception


def error_of(failure: Json) -> sqlite3.Error:
    return error(failure.get("code") or "SQLITE_ERROR", failure["message"])


def tls_context(ca_file: str | None) -> ssl.SSLContext:
    try:
        return ssl.create_default_context(cafile=ca_file)
    except OSError as e:
        raise error("SQLITE_CANTOPEN", f"cannot load the CA certificate {ca_file}: {e}. Check ca_file in OPTIONS") from e


def explain_dates(url: str, tls: ssl.SSLContext, failure: OSError) -> str:
    """Names the certificate whose dates have failed, and the remedy. Returns "" for any other failure."""
    code = getattr(failure, "verify_code", None)
    if code not in (ERR_CERT_NOT_YET_VALID, ERR_CERT_HAS_EXPIRED):
        return ""
    has_expired = code == ERR_CERT_HAS_EXPIRED
    remedy = "Replace it, or run rqctl certificates renew if rqctl init issued it. " if has_expired else "Check the clocks. "
    # Python reveals no certificate that has failed. This second handshake verifies all but the dates, and sends no request.
    try:
        context = ssl.create_default_context(cadata=b"".join(tls.get_ca_certs(binary_form=True)))
        context.verify_flags |= FLAG_NO_CHECK_TIME
        with contextlib.closing(http.client.HTTPSConnection(urlsplit(url).netloc, timeout=5, context=context)) as probe:
            probe.connect()
            server: Any = probe.sock.getpeercert()
    except (OSError, ValueError):
        return remedy
    issuers: list[Any] = [ca for ca in tls.get_ca_certs() if ca["subject"] == server["issuer"]]
    for whose, certificate in [("The server's", server), *(("The CA's", ca) for ca in issuers)]:
        date = certificate["notAfter" if has_expired else "notBefore"]
        if (ssl.cert_time_to_seconds(date) <= time.time()) == has_expired:
            return f"{whose} certificate {'was valid until' if has_expired else 'is valid from'} {date}. {remedy}"
    return remedy


class Endpoint:
    """A keep-alive connection to one URL."""

    def __init__(self, url: str, timeout: float | None, tls: ssl.SSLContext | None) -> None:
        parts = urlsplit(url)
        self.url = url
        self.tls = tls
        self.has_responded = False
        self.path = parts.path.rstrip("/") + "/v3/pipeline" + ("?" + parts.query if parts.query else "")
        self.http = (http.client.HTTPSConnection(parts.netloc, timeout=timeout, context=tls) if tls
                     else http.client.HTTPConnection(parts.netloc, timeout=timeout))

    def connect(self) -> None:
        if self.http.sock is not None:
            # An idle connection is readable only if the server has closed it.
            with selectors.PollSelector() if hasattr(selectors, "PollSelector") else selectors.SelectSelector() as selector:
                selector.register(self.http.sock, selectors.EVENT_READ)
                if not selector.select(0):
                    return
            self.http.close()
        try:
            self.http.connect()
        except OSError as e:
            self.http.close()
            remedy = explain_dates(self.url, self.tls, e) if self.tls else ""
            raise error("SQLITE_CANTOPEN", f"cannot connect to rq at {self.url}: {e}. {remedy}The statement was not sent") from e

    def post(self, body: bytes, headers: dict[str, str]) -> tuple[int, bytes]:
        self.connect()
        try:
            self.http.request("POST", self.path, body, headers)
            response = self.http.getresponse()
            self.has_responded = True
            return response.status, response.read()
        except BaseException as e:
            self.http.close()  # also after a signal: the next request must not read this one's response
            if isinstance(e, OSError | http.client.HTTPException):
                hint = "" if self.has_responded else "Check that NAME has the scheme and port of the HTTP API, not the Raft port. "
                raise error("OUTCOME_UNKNOWN", f"no response from rq at {self.url}: {e}. {hint}"
                            "A write or COMMIT may have been applied. Connect through rq-proxy to retry safely") from e
            raise


class Stream:
    """Not thread-safe. After any error the stream keeps its last baton, as the protocol requires."""

    def __init__(self, url: str, user: str, password: str, timeout: float | None, ca_file: str | None) -> None:
        self.in_transaction = False
        self._unsent_begin: str | None = None
        self._baton: str | None = None
        self._timeout = timeout
        self._tls = tls_context(ca_file) if urlsplit(url).scheme == "https" else None
        self._home = Endpoint(url, timeout, self._tls)
        self._owner: Endpoint | None = None  # the node that has the transaction, if it announces its own URL
        self._headers = {"Content-Type": "application/json"}
        if user:
            self._headers["Authorization"] = "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()

    def ignore_read_level(self) -> None:
        """From now on, -read-level of a node or proxy does not apply to this stream's reads."""
        self._headers["X-Rq-Read-Level"] = "weak"

    def begin(self, sql: str) -> None:
        """Begins a transaction. rq defers BEGIN until the first statement anyway, so it is sent with that."""
        if self.in_transaction:
            self.execute({"sql": sql})  # fails, unless the last transaction is in doubt
        else:
            self.in_transaction, self._unsent_begin = True, sql

    def end(self, sql: str) -> None:
        """Sends COMMIT or ROLLBACK, if the server has a transaction."""
        if self._unsent_begin is not None:
            self.in_transaction, self._unsent_begin = False, None
        elif self.in_transaction:
            self.execute({"sql": sql})

    def execute(self, statement: Json) -> Json:
        """Returns the statement's result, or raises its error."""
        if self._unsent_begin is not None:
            return self.execute_all([statement])[0]
        return self._request({"type": "execute", "stmt": statement})

    def execute_all(self, statements: list[Json]) -> list[Json]:
        """Returns their results. Stops at the first error, and raises it."""
        begin = [] if self._unsent_begin is None else [{"sql": self._unsent_begin}]
        steps = [{"stmt": statement, "condition": {"type": "ok", "step": i - 1} if i else None} for i, statement in enumerate(begin + statements)]
        result = self._request({"type": "batch", "batch": {"steps": steps}})
        for failure in filter(None, result["step_errors"]):
            raise error_of(failure)
        results: list[Json] = result["step_results"][len(begin):]
        return results

    def close(self) -> None:
        """Rolls back an open transaction. If the node is unreachable, the transaction expires there."""
        try:
            if self._baton is not None:
                self._pipeline([{"type": "close"}])
        except sqlite3.Error:
            pass
        finally:
            self.in_transaction, self._unsent_begin = False, None
            for endpoint in filter(None, (self._home, self._owner)):
                endpoint.http.close()

    def _request(self, request: Json) -> Json:
        """If the whole request fails, the stream keeps its baton from before an unsent BEGIN, and sends that again."""
        document = self._pipeline([request, {"type": "get_autocommit"}])
        result, autocommit = document["results"]
        self._follow(document.get("base_url"))
        if self._unsent_begin is not None and result["type"] == "ok" and result["response"]["result"]["step_errors"][0] is None:
            self._unsent_begin = None
        if self._unsent_begin is None and autocommit["type"] == "ok":
            self.in_transaction = not autocommit["response"]["is_autocommit"]
        if result["type"] == "error":
            raise error_of(result["error"])
        found: Json = result["response"]["result"]
        return found

    def _follow(self, base_url: str | None) -> None:
        home = urlsplit(self._home.url)
        # A change of scheme could send the password in plain text.
        url = urlsplit(base_url)._replace(query=home.query).geturl() if base_url and urlsplit(base_url).scheme == home.scheme else None
        if self._owner and self._owner.url != url:
            self._owner.http.close()
            self._owner = None
        if url and not self._owner:
            self._owner = Endpoint(url, self._timeout, self._tls)

    def _pipeline(self, requests: list[Json]) -> Json:
        body = json.dumps({"baton": self._baton, "requests": requests}, ensure_ascii=False, separators=(",", ":"))
        # JSON has no infinity. These patterns can't occur inside a string, where quotes are escaped.
        body = body.replace('"value":Infinity', '"value":1e999').replace('"value":-Infinity', '"value":-1e999')
        endpoint = self._owner if self._owner and self.in_transaction else self._home
        try:
            status, text = endpoint.post(body.encode(), self._headers)
        except sqlite3.Error:
            self._follow(None)  # any other node can end the transaction
            raise
        try:
            document = json.loads(text)
        except ValueError:
            document = None
        if not isinstance(document, dict):
            document = {}
        if status == 200 and "results" in document:
            self._baton = document.get("baton")
            return document
        detail = document.get("message") or text.decode(errors="replace").strip()[:500]
        if status == 401 and "Authorization" not in self._headers:
            raise error("SQLITE_AUTH", f"rq at {endpoint.url} requires credentials. Set USER and PASSWORD")
        if status == 401:
            raise error("SQLITE_AUTH", f"rq at {endpoint.url} rejected the request: {detail or 'wrong credentials'}. Check USER and PASSWORD")
        if document.get("code") and document.get("message"):
            raise error(document["code"], f"{detail} (HTTP {status} from rq at {endpoint.url})")
        code = document.get("code") or ("OUTCOME_UNKNOWN" if status >= 500 else "SQLITE_ERROR")
        raise error(code, f"unexpected response from rq at {endpoint.url}: HTTP {status} {detail}")
