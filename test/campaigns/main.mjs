// Starts the campaign that the first argument names, or lists all campaigns. A campaign is a script in this folder whose
// first comment begins with its command, followed by a colon and its description.
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';

/**
 * Returns the description, wrapped for a terminal. Null if the script is not a campaign.
 *
 * @param {string} name
 */
function descriptionOf(name) {
  const lines = readFileSync(new URL(`${name}.mjs`, import.meta.url), 'utf8').split('\n');
  const start = `// \`npm run campaign ${name}\`: `;
  if (!lines[0]?.startsWith(start)) return null;
  const end = lines.findIndex((line) => !line.startsWith('// '));
  const texts = lines.slice(0, end).map((line, at) => line.slice(at === 0 ? start.length : '// '.length));
  return texts.join(' ').match(/\S.{0,95}(?= |$)/g);
}

const campaigns = readdirSync(new URL('.', import.meta.url))
  .filter((file) => file.endsWith('.mjs'))
  .map((file) => basename(file, '.mjs'))
  .sort()
  .flatMap((name) => {
    const description = descriptionOf(name);
    return description === null ? [] : [{ name, description }];
  });

function usage() {
  const width = Math.max(...campaigns.map(({ name }) => name.length)) + 4;
  const nextLine = `\n${' '.repeat(width)}`;
  const rows = campaigns.map(({ name, description }) => `  ${name}`.padEnd(width) + description.join(nextLine));
  return ['npm run campaign NAME -- [options]', ...rows, 'The option --help lists the options of a campaign.'].join(
    '\n',
  );
}

// The campaign reads its own options from the remaining arguments.
const [wanted = '--help'] = process.argv.splice(2, 1);
if (wanted === '--help') {
  console.log(usage());
} else if (campaigns.some(({ name }) => name === wanted)) {
  await import(`./${wanted}.mjs`);
} else {
  console.error(`error: there is no campaign '${wanted}'\n${usage()}`);
  process.exitCode = 2;
}
