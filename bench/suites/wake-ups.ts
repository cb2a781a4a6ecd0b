import { lineupWith, prepareEach } from '../beside/contenders.ts';
import { ThreeServers } from '../beside/three-servers.ts';
import { idleServers, scatteredLaunches } from '../beside/wake-ups.ts';
import type { Suite } from '../frame/suite.ts';

export const wakeUpsSuite: Suite = {
  name: 'wake-ups',
  about: 'how often each thread of three servers wakes up, while they are idle and for one launch',
  async open(scope, effort) {
    const lineup = lineupWith([]);
    const serversOf = await prepareEach(lineup, (one) => ThreeServers.start(scope, one));
    return [idleServers(lineup, serversOf, effort), scatteredLaunches(lineup, serversOf, effort)];
  },
};
