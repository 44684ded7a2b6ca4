"""The load lab, which runs thousands of jobs on the real queue against a bank that slows down under load.

    run = simulate(replace(PRESETS["storm"].settings, budget=True))
    verdict_of(run)   # Recovers: The backlog is gone ...

`settings` has what can be changed, `run` the simulation, `bank` the service that its jobs call, `meter` its
samples, `verdict` the sentence about a run, and `curves` its charts.
"""

from jobqueue.simulation.load.meter import Sample
from jobqueue.simulation.load.run import LoadRun, simulate
from jobqueue.simulation.load.settings import PRESETS, LoadSettings
from jobqueue.simulation.load.verdict import verdict_of

__all__ = ["PRESETS", "LoadRun", "LoadSettings", "Sample", "simulate", "verdict_of"]
