"""Judges an undo or a branch apply by "The rule of an undo" in docs/undo.md. Comments cite its sentences by number.

Change this package only to follow the manual, never to accept what the product does.
"""
