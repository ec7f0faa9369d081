"""Runs jobs in the order of their needs, as many at a time as the processors can serve."""

import signal
import sys
import time

from job import Job, Verdict

LEAST_DEMAND = 0.25      # cores: a suite that mostly waits still has bursts
HEADROOM = 1.6           # times a suite's average use: its nodes and clients work at the same moments
PARALLEL_SHARE = 0.75    # of all cores: leaves room for a download or a waiting suite, but not for a second compiler


class Run:
    def __init__(self, jobs: list[Job], cores: int, namespaces: bool) -> None:
        self.jobs, self.cores, self.namespaces = jobs, cores, namespaces
        self.waiting = sorted(jobs, key=lambda job: (not job.is_suite, job.is_suite and job.parallel, self.urgency(job)), reverse=True)
        self.running: list[Job] = []
        self.begun = time.monotonic()

    def urgency(self, job: Job) -> float:
        """Seconds from this job's start to the end of all that waits for it."""
        return job.expected.seconds + max((self.urgency(j) for j in self.jobs if job.name in j.needs), default=0.0)

    def demand(self, job: Job) -> float:
        """In cores. A parallel job declares it, because its recorded share is only what others left."""
        if job.background:
            return 0.0
        if job.parallel:
            return PARALLEL_SHARE * self.cores
        return max(LEAST_DEMAND, min(HEADROOM * job.expected.cores, max(1.0, job.expected.cores))) if job.is_suite else 2 * LEAST_DEMAND

    def is_due(self, job: Job) -> bool:
        """Whether it could start if processors were free, given that what it needs has ended."""
        if job.background:    # a compiler leaves no idle time
            return not any(j.background or (j.parallel and not j.is_suite) for j in self.running)
        if self.is_final(job):    # one of each kind at a time
            return all(j.alone or j.fills for j in self.waiting + self.running) and not any(j.alone == job.alone for j in self.running)
        return True

    def is_final(self, job: Job) -> bool:
        """Suites that run alone come last, next to the jobs that fill the remaining core."""
        return (job.alone or job.fills) and any(j.alone for j in self.waiting + self.running)

    def next_job(self) -> Job | None:
        """While a build or a parallel job waits, smaller ones get only the share that it won't need. Otherwise they would starve it."""
        free = self.cores - sum(map(self.demand, self.running))
        unfinished = {job.name for job in self.waiting + self.running}
        for job in (j for j in self.waiting if unfinished.isdisjoint(j.needs) and self.is_due(j)):
            if not self.running or self.is_final(job) or job.background or self.demand(job) <= free:
                return job
            if job.parallel:
                free = min(free, self.cores - self.demand(job) - sum(self.demand(j) for j in self.running if not j.parallel))
            elif not job.is_suite:
                break
        return None

    def minutes_left(self) -> int:
        now = time.monotonic()
        left = [(j, max(0.0, j.expected.seconds - (now - j.begun if j.process else 0.0))) for j in self.waiting + self.running if not j.fills]
        scheduled = sum(seconds if j.alone else seconds * self.demand(j) / self.cores for j, seconds in left)
        return round(max(scheduled, sum(seconds * j.expected.cores / self.cores for j, seconds in left)) / 60)

    def say(self, job: Job, verdict: Verdict) -> None:
        minutes, seconds = divmod(int(time.monotonic() - self.begun), 60)
        count = "%d passed, %d failed" % verdict[:2] if job.is_suite else ""
        print("%3d:%02d  %-7s %s  %.0f s  %s  (%d to go, about %d min)" % (
            minutes, seconds, verdict.word, job.title, job.took, count, len(self.waiting) + len(self.running), self.minutes_left()), flush=True)
        if verdict.failed:
            print("\n".join(job.failures()), flush=True)

    def drop_what_needs(self, build: Job) -> None:
        while job := next((j for j in self.waiting if build.name in j.needs), None):
            self.waiting.remove(job)
            job.verdict = Verdict(0, 1, 0)
            print("        left out: %s, since %s failed" % (job.name, build.name), flush=True)
            self.drop_what_needs(job)

    def step(self) -> None:
        """Starts what can start, and waits until a job ends."""
        while job := self.next_job():
            self.waiting.remove(job)
            self.running.append(job)
            job.start(self.namespaces, job.fills and self.is_final(job))
        if not self.running:
            sys.exit("./check: these wait for each other, see tests/suites.toml: %s" % ", ".join(j.name for j in self.waiting))
        while not (ended := [j for j in self.running if j.ended()]):
            time.sleep(0.05)
        for job in ended:
            assert job.verdict is not None
            self.running.remove(job)
            self.say(job, job.verdict)
            if job.verdict.failed and not job.is_suite:
                self.drop_what_needs(job)

    def all(self) -> None:
        try:
            while self.waiting or self.running:
                self.step()
        except KeyboardInterrupt:
            processes = [job.process for job in self.running if job.process]
            for process in processes:
                process.send_signal(signal.SIGINT)
            for process in processes:
                process.wait()
            print("Interrupted. Unfinished jobs: %d" % len(self.waiting + self.running))
            sys.exit(130)
