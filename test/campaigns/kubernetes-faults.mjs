// `npm run campaign kubernetes-faults`: kills agents, the leader, and parts of Kubernetes while Kubernetes jobs run.
import { oneOrMore, readOptions, runTests } from './campaign.mjs';

const { faults } = readOptions('npm run campaign kubernetes-faults -- [options]', {
  faults: { default: '20', pattern: oneOrMore, about: 'number of times that a process is killed' },
});
await runTests('test/cluster/kubernetes-faults.test.ts', { KUBERNETES_FAULTS: faults });
