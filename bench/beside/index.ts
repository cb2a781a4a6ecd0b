import type { Suite } from '../frame/suite.ts';
import { busyServerBeside } from './busy-server.ts';
import type { Lineup } from './contenders.ts';
import { failoverBeside } from './failover.ts';
import { idleBeside } from './idle.ts';
import { httpJobsBeside, launchesBeside, threeServersBeside } from './launches.ts';
import { createsBeside, requestsBeside } from './requests.ts';
import { restartBeside } from './restart.ts';
import { smallClusterBeside } from './small-cluster.ts';
import { throughputBeside } from './throughput.ts';

/** Returns the suites of `--quick`, which measure what a launch, a new job and an idle node cost. */
export const quickSuites = (lineup: Lineup): readonly Suite[] => [
  launchesBeside(lineup),
  httpJobsBeside(lineup),
  threeServersBeside(lineup),
  throughputBeside(lineup),
  createsBeside(lineup),
  idleBeside(lineup),
];

/** Returns suites that compare Carillon with other servers that support Dkron's flags and API. */
export const besideSuites = (lineup: Lineup): readonly Suite[] => [
  ...quickSuites(lineup),
  requestsBeside(lineup),
  restartBeside(lineup),
  failoverBeside(lineup),
  smallClusterBeside(lineup),
  busyServerBeside(lineup),
];
