import type { Suite } from '../frame/suite.ts';
import { apiSuite } from './api.ts';
import { clusterSuite, etcdSuite } from './cluster.ts';
import { keeperSuite } from './keeper.ts';
import { latenessSuite } from './lateness.ts';
import { launchesSuite } from './launches.ts';
import { linksSuite } from './links.ts';
import { listsSuite } from './lists.ts';
import { logSuite } from './log.ts';
import { mailboxSuite } from './mailbox.ts';
import { memorySuite } from './memory.ts';
import { morningSuite } from './morning.ts';
import { nextSuite } from './next.ts';
import { outageSuite } from './outage.ts';
import { outboundSuite } from './outbound.ts';
import { pingsSuite } from './pings.ts';
import { plannedSuite } from './planned.ts';
import { restartSuite } from './restart.ts';
import { restoreSuite } from './restore.ts';
import { threadsSuite } from './threads.ts';
import { wakeUpsSuite } from './wake-ups.ts';
import { wheelSuite } from './wheel.ts';

/** The order in which the suites run, from the smallest component to the whole system. */
export const suites: readonly Suite[] = [
  mailboxSuite,
  linksSuite,
  wheelSuite,
  nextSuite,
  logSuite,
  apiSuite,
  threadsSuite,
  listsSuite,
  morningSuite,
  launchesSuite,
  keeperSuite,
  plannedSuite,
  outageSuite,
  pingsSuite,
  latenessSuite,
  restartSuite,
  restoreSuite,
  memorySuite,
  wakeUpsSuite,
  clusterSuite,
  etcdSuite,
  outboundSuite,
];
