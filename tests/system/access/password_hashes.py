"""Password hashes from the system's libcrypt, for a node to check."""

import ctypes
import secrets

_crypt = ctypes.CDLL("libcrypt.so.1").crypt
_crypt.restype = ctypes.c_char_p


def crypt(password, setting):
    """setting: the method, its cost and the salt, as in crypt(5)."""
    result = _crypt(password.encode(), setting.encode())
    assert result and not result.startswith(b"*"), "libcrypt rejects " + setting
    return result.decode()


def sha512(password, rounds):
    return crypt(password, f"$6$rounds={rounds}${secrets.token_hex(8)}")
