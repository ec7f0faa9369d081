"""Django database backend for rq: set ENGINE to "rq_django" and NAME to the URL of a node or of rq-proxy."""
