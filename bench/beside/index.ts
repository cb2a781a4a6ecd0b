import type { Suite } from '../frame/suite.ts';
import type { Pair } from './contenders.ts';
import { failoverBeside } from './failover.ts';
import { idleBeside } from './idle.ts';
import { httpJobsBeside, launchesBeside, threeServersBeside } from './launches.ts';
import { createsBeside, requestsBeside } from './requests.ts';
import { restartBeside } from './restart.ts';
import { throughputBeside } from './throughput.ts';

/** Returns the suites of `--quick`, which measure what a launch, a new job and an idle node cost. */
export const quickSuites = (pair: Pair): readonly Suite[] => [
  launchesBeside(pair),
  httpJobsBeside(pair),
  threeServersBeside(pair),
  throughputBeside(pair),
  createsBeside(pair),
  idleBeside(pair),
];

/** Returns suites that compare Carillon with another server that supports Dkron's flags and API. */
export const besideSuites = (pair: Pair): readonly Suite[] => [
  ...quickSuites(pair),
  requestsBeside(pair),
  restartBeside(pair),
  failoverBeside(pair),
];
