import type { Effort } from '../frame/effort.ts';
import type { Reading } from '../frame/reading.ts';
import { percentile } from '../frame/statistics.ts';
import type { Experiment } from '../frame/suite.ts';
import { latenessMs } from '../observer/protocol.ts';
import { type Contender, type Lineup, Rounds } from './contenders.ts';
import { launchesPerSecond, pauseUntil, type ThreeServers, type Usage } from './three-servers.ts';

const secondMs = 1_000;

export type ServersOf = (one: Contender) => ThreeServers;

export function idleServers(lineup: Lineup, serversOf: ServersOf, effort: Effort): Experiment {
  const seconds = effort.amount(60, 1);
  return {
    type: 'experiment',
    name: 'three idle servers',
    async run() {
      // Waits until garbage from the start has been collected and the JIT compilers are idle.
      const fromMs = Date.now() + effort.amount(40, 0) * secondMs;
      const rounds = await Rounds.runTogether(lineup, (one) => serversOf(one).usage(fromMs, seconds));
      return { readings: usageReadings(lineup, rounds, 'second', seconds), curves: [] };
    },
  };
}

export function scatteredLaunches(lineup: Lineup, serversOf: ServersOf, effort: Effort): Experiment {
  const [warmSeconds, seconds] = [effort.amount(60, 0), effort.amount(30, 1)];
  const launches = seconds * launchesPerSecond;
  const measure = async (one: Contender) => {
    const servers = serversOf(one);
    const fromMs = (await servers.scatter(warmSeconds + seconds)) + warmSeconds * secondMs;
    const usage = await servers.usage(fromMs, seconds);
    await pauseUntil(fromMs + (seconds + 2) * secondMs);
    const lateness = (await servers.observer.hear()).filter(({ dueMs }) => dueMs >= fromMs).map(latenessMs);
    if (lateness.length === 0) throw new Error(`${one.name} started no jobs`);
    return { ...usage, lateness };
  };
  return {
    type: 'experiment',
    name: `three servers, ${launchesPerSecond} shell jobs a second, each at another instant, after ${warmSeconds} s`,
    async run() {
      const rounds = await Rounds.run(lineup, 1, measure);
      const delay = (percent: number) =>
        rounds.readings(`delay, p${percent}`, 'ms', ({ lateness }) => percentile(lateness, percent));
      const started = rounds.readings('started', 'percent', ({ lateness }) => (100 * lateness.length) / launches);
      const usage = usageReadings(lineup, rounds, 'launch', launches);
      return { readings: [started, delay(50), delay(99), usage].flat(), curves: [] };
    },
  };
}

/** Only Carillon's wake-ups are shown for each thread, because the threads of other programs have other names or none. */
function usageReadings<Found extends Usage>(
  { ours }: Lineup,
  rounds: Rounds<Found>,
  unit: string,
  count: number,
): readonly Reading[] {
  const share = (wakeUps: number): number => Math.round((10 * wakeUps) / count) / 10;
  const total = ({ wakeUps }: Usage): number => share([...wakeUps.values()].reduce((sum, one) => sum + one, 0));
  const threads = [...new Set(rounds.of(ours).flatMap(({ wakeUps }) => [...wakeUps.keys()]))];
  const ofThread = (thread: string): Reading =>
    rounds.ownReading(`wake-ups per ${unit}, ${thread}`, 'count', ({ wakeUps }) => share(wakeUps.get(thread) ?? 0));
  return [
    ...rounds.readings(`CPU time per ${unit}`, 'ms', ({ cpuMs }) => cpuMs / count),
    ...rounds.readings(`wake-ups per ${unit}`, 'count', total),
    ...threads
      .map(ofThread)
      .filter((reading) => reading.ours > 0)
      .sort((a, b) => b.ours - a.ours),
  ];
}
