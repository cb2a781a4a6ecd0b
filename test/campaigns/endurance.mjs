// `npm run campaign endurance`: lets three servers launch jobs for a long time, and checks that their memory and disk
// usage level off, and that the memory stays within the limit of the Helm chart.
import { anyNumber, oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign endurance -- [options]', {
  launches: { default: '1000000', pattern: oneOrMore, about: 'number of launches' },
  jobs: { default: '1000', pattern: oneOrMore, about: 'number of jobs' },
  rate: { default: '250', pattern: oneOrMore, about: 'launches per second' },
  starve: { default: '300', pattern: anyNumber, about: 'seconds in which other processes take the CPU' },
});
const ENDURANCE = JSON.stringify({
  launches: Number(options.launches),
  jobs: Number(options.jobs),
  launchesPerSecond: Number(options.rate),
  starvedSeconds: Number(options.starve),
});
await runTests('test/cluster/endurance.rotation.test.ts', { ENDURANCE });
