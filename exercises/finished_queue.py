"""The solution to part two, for the stand-in in the project of “Your queue, for real”.

An exercise's folder begins with a number, so Python can't import from it. The project's store also pickles each
job with the name of its class's module, which therefore mustn't depend on that number.
"""

import sys
from importlib.machinery import SourceFileLoader

from exercises import get_kit_folder
from exercises.migration import OLD_STAND_IN_MODULE

_SOLUTION = get_kit_folder("your_queue_grows") / "solution.py"
SourceFileLoader(__name__, str(_SOLUTION)).exec_module(sys.modules[__name__])
sys.modules[OLD_STAND_IN_MODULE] = sys.modules[__name__]  # stored jobs name that module
