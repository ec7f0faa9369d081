"""A client's requests, and what their answers mean for the outcome of an operation."""

import json

from history import ACKED, FAILED, UNKNOWN
from rqnode import HttpFailure, HttpTimeout

# The server's limit is below the client's: also when something hangs, the answer is the server's.
SERVER_TIMEOUT = "4s"
CLIENT_TIMEOUT = 20.0


class NoResult(Exception):
    """The answer isn't 200, or there is none. outcome: what became of the request, by the contract."""

    def __init__(self, outcome, text, status=None, hung=False):
        super().__init__(text)
        self.outcome, self.text, self.status, self.hung = outcome, text, status, hung

    def tell(self, op, outcome=None):
        op.outcome, op.text, op.hung = outcome or self.outcome, self.text, self.hung


def machine_of(server):
    """Changes when a node is replaced by an empty one."""
    return getattr(getattr(server, "node", server), "mark", None)


class Connections:
    """Those of one client, one to each node.

    rq's contract: 503 means that nothing happened, 504 that nobody knows, and 500 with "committed at" that it did happen and the
    result is lost. rqlite doesn't say what an error means for a write, so each one counts as unknown there.
    """

    def __init__(self, is_rq, surprises, token=None):
        self.is_rq = is_rq
        self.token = token
        self.headers = {"Content-Type": "application/json", **({"Authorization": "Bearer " + token} if token else {})}
        self.surprises = surprises      # a Counter of answers that no fault explains
        self.timeout = SERVER_TIMEOUT   # the parameter of each request
        self.lost = (404,)              # the statuses of a request whose transaction is gone
        self.clients = {}
        self.began_on = {}              # node: the machine on which the last /db/tx began

    def text(self, node, method, target, body=None, headers=None, normal=()):
        """The body of an answer with status 200 or 201. normal: more statuses that are no surprise. Raises NoResult."""
        if node not in self.clients:
            self.clients[node] = node.client(CLIENT_TIMEOUT)
        if target.startswith("/db/tx?"):
            self.began_on[node] = machine_of(node)
        try:
            response = self.clients[node].request(method, target, body if body is None or isinstance(body, bytes) else json.dumps(body),
                                                  {**self.headers, **(headers or {})})
        except HttpFailure as e:
            raise NoResult(UNKNOWN if e.sent else FAILED, str(e), hung=e.sent and isinstance(e, HttpTimeout)) from None
        status, text = response.status, response.body.decode("utf-8", "replace").strip()
        if status in (200, 201):
            return text
        words = "%d %s" % (status, text[:400])
        was_replaced = self.began_on.get(node, machine_of(node)) != machine_of(node)     # so the transaction is another node's
        if status not in (500, 503, 504, *normal) and not (status == 421 and was_replaced):
            self.surprises[words] += 1
        outcome = FAILED if status == 503 else ACKED if status == 500 and text.startswith("committed at") else UNKNOWN
        raise NoResult(outcome if self.is_rq else UNKNOWN, words, status)

    def post(self, node, target, body, headers=None, normal=()):
        """The answer, which has results and no error of the whole request. Raises NoResult."""
        text = self.text(node, "POST", target, body, headers, normal)
        try:
            answer = json.loads(text)
            if not answer.get("error") and isinstance(answer["results"], list):
                return answer
        except (ValueError, KeyError, AttributeError):
            self.surprises["not an answer: " + text[:200]] += 1
        raise NoResult(UNKNOWN, "200 " + text[:200])
