import type { Effort } from '../frame/effort.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { Bursts } from '../support/bursts.ts';
import { type Lineup, prepareEach, Rounds } from './contenders.ts';
import { killedLeader } from './failover.ts';
import { onOneNode } from './launches.ts';
import { ThreeServers } from './three-servers.ts';
import { waitsBetweenLaunches } from './waits.ts';
import { idleServers, type ServersOf, scatteredLaunches } from './wake-ups.ts';

export const smallClusterBeside = (lineup: Lineup): Suite => ({
  name: 'small-cluster',
  about: 'what three servers with launches at scattered times cost, and how long their clients wait',
  isOptional: true,
  async open(scope, effort) {
    const serversOf = await prepareEach(lineup, (one) => ThreeServers.start(scope, one));
    return [
      ...[idleServers, scatteredLaunches, waitsBetweenLaunches, bursts].map((make) => make(lineup, serversOf, effort)),
      killedLeader(scope, lineup, effort),
    ];
  },
});

function bursts(lineup: Lineup, serversOf: ServersOf, effort: Effort): Experiment {
  const count = effort.amount(1_000, 20);
  const work = { tags: onOneNode, executor: 'shell', executor_config: { command: '/usr/bin/true' } };
  return {
    type: 'experiment',
    name: `three servers, ${count} shell jobs at the same time`,
    async run() {
      const burstsOf = await prepareEach(lineup, (one) => Bursts.start(serversOf(one).leader, 'burst', count, work));
      const rounds = await Rounds.run(lineup, effort.amount(3, 1), (one) => burstsOf(one).ratePerSecond(work));
      return { readings: rounds.readings('launches', 'per second', (perSecond) => perSecond), curves: [] };
    },
  };
}
