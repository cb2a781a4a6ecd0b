// `npm run campaign failover`: repeatedly ends the leader of three servers while jobs start every second, and observes
// the starts from outside.
import { anyNumber, anyWord, oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign failover -- [options]', {
  times: { default: '20', pattern: oneOrMore, about: 'number of times that the leader is ended' },
  'per-second': { default: '50', pattern: oneOrMore, about: 'number of jobs that are due each second' },
  stored: { default: '10000', pattern: anyNumber, about: 'number of other stored jobs' },
  log: {
    default: 'own',
    pattern: /^(own|etcd)$/,
    about: 'where the log is stored: own (by the servers) or etcd, which is started for this test',
  },
  signal: {
    default: 'SIGKILL',
    pattern: anyWord,
    about: 'signal that the leader gets: SIGTERM lets it shut down, and SIGSTOP freezes it',
  },
  frozen: { default: '5000', pattern: oneOrMore, about: 'with SIGSTOP: how long the leader is frozen, in ms' },
});
await runTests('test/cluster/failover.guarantee.smoke.test.ts', {
  FAILOVER_TIMES: options.times,
  FAILOVER_PER_SECOND: options['per-second'],
  FAILOVER_STORED: options.stored,
  FAILOVER_LOG: options.log,
  FAILOVER_SIGNAL: options.signal,
  FAILOVER_FROZEN_MS: options.frozen,
});
