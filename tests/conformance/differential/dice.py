"""Random choices that mean the same in every version of Python, which promises that of `random()` alone."""

import random


class Dice:
    """The choices of one seed."""

    def __init__(self, seed):
        self.next = random.Random(seed).random

    def chance(self, probability):
        """Says yes with this probability."""
        return self.next() < probability

    def pick(self, values):
        """Returns one of the values."""
        values = list(values)
        return values[int(self.next() * len(values))]

    def flags(self, **probabilities):
        """Returns the flags that came out set."""
        return {name: True for name, probability in probabilities.items() if self.chance(probability)}

    def some(self, choices, probability):
        """Returns a table that has each name with this probability, with one of its values."""
        return {name: self.pick(values) for name, values in choices.items() if self.chance(probability)}
