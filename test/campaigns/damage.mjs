// `npm run campaign damage`: damages each part of a small data directory in turn, and checks that the advice of the
// node repairs it.
import { anyNumber, anyWord, oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign damage -- [options]', {
  positions: {
    default: '200',
    pattern: oneOrMore,
    about: 'number of parts into which the data directory is divided; each is damaged once',
  },
  seed: { default: '1', pattern: anyNumber, about: 'seed for the damaged bytes' },
  only: {
    placeholder: 'WORDS',
    pattern: anyWord,
    about: 'only damage parts whose names contain WORDS, such as state/data.mdb',
  },
});
await runTests('test/cluster/damage.guarantee.test.ts', {
  DAMAGE_POSITIONS: options.positions,
  TEST_SEED: options.seed,
  ...(options.only === undefined ? {} : { DAMAGE_ONLY: options.only }),
});
