// `npm run campaign year`: real nodes run the jobs of a small company for a year, with skipped idle time. Its people
// only act on messages. Prints these messages, and compares them with what the jobs have done.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { anyWord, readOptions, refuse, runTests } from './campaign.mjs';
import { buildRelease, previousRelease } from './earlier-releases.mjs';

const { short, clone, upgrade } = readOptions('npm run campaign year -- [options]', {
  short: { about: 'only play January' },
  upgrade: {
    about:
      'let trouble accumulate for a month with the previous release or --clone, upgrade, and count the messages of a day',
  },
  clone: { placeholder: 'FOLDER', pattern: anyWord, about: 'test the release that is built in this clone' },
});
const folder = clone === undefined ? '' : resolve(clone);
if (folder !== '' && !existsSync(resolve(folder, 'dist/bundle')))
  refuse(`${folder} has no build: run npm run build there`);
await runTests(`test/cluster/${upgrade ? 'year-upgrade' : 'year.guarantee'}.test.ts`, {
  YEAR_DAYS: short ? '31' : '365',
  YEAR_CLONE: upgrade && folder === '' ? buildRelease(previousRelease) : folder,
});
