// `npm run campaign pages`: opens the web interface in a real browser, at each width and in both themes, and with many
// jobs during high load.
import { numbers, oneOrMore, readOptions, runTestsOnce } from './campaign.mjs';

const some = (...words) => new RegExp(`^(?:${words.join('|')})(?:,(?:${words.join('|')}))*$`);
const options = readOptions('npm run campaign pages -- [options]', {
  only: {
    default: 'tour,views,speed',
    pattern: some('tour', 'views', 'speed'),
    about:
      'parts to run, separated by commas\n' +
      'tour: opens each page and dialog, and checks that everything is reachable and accessible\n' +
      'views: runs the tests of the pages\n' +
      'speed: measures how fast the pages respond with many jobs',
  },
  width: { default: '390,834,1280,1920', pattern: numbers, about: 'window widths in pixels, for tour and views' },
  theme: { default: 'light,dark', pattern: some('light', 'dark'), about: 'themes, for tour and views' },
  jobs: { default: '100000', pattern: oneOrMore, about: 'number of jobs, for speed' },
  events: { default: '100', pattern: oneOrMore, about: 'number of events per second, for speed' },
  minutes: { default: '10', pattern: oneOrMore, about: 'duration of the measurement, for speed' },
});
const parts = options.only.split(',');
const themes = options.theme.split(',');
const widths = options.width.split(',');
/**
 * The tour checks every page in both themes. The theme doesn't change what the pages do, so their tests only run once
 * for each width, with alternating themes.
 */
const looks = {
  tour: themes.length === 2 ? widths : widths.map((width) => `${width}-${themes[0]}`),
  views: widths.map((width, index) => `${width}-${themes[(index + 1) % themes.length]}`),
};
const speed = 'test/web/many-jobs.rotation.test.ts';
const tour = 'test/web/tour.test.ts';
const files = { tour: [tour], views: ['test/web', `--exclude=${speed}`, `--exclude=${tour}`] };

/** A signal ends the current run (`runTestsOnce`), and no further one may start. */
let isEnding = false;
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.once(signal, () => (isEnding = true));

const results = [];
async function run(name, args, environment) {
  if (isEnding) return;
  const begunMs = performance.now();
  const status = await runTestsOnce(args, environment);
  results.push([name, status, `${Math.round((performance.now() - begunMs) / 1_000)} s`]);
}
for (const part of ['tour', 'views'].filter((one) => parts.includes(one))) {
  for (const look of looks[part]) await run(`${part} ${look}`, files[part], { LOOK: look });
}
if (parts.includes('speed')) {
  const PAGES = JSON.stringify({
    jobs: Number(options.jobs),
    eventsPerSecond: Number(options.events),
    minutes: Number(options.minutes),
  });
  await run('speed', [speed], { PAGES });
}
for (const [name, status, took] of results) console.log(`${status === 0 ? 'passed' : 'FAILED'}  ${name}, ${took}`);
process.exit(results.every(([, status]) => status === 0) ? 0 : 1);
