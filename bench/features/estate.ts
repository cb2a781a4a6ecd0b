import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { Prng } from '../support/prng.ts';

/* The files of a company with jobs of all kinds. The rows refer to the jobs `work`, `broken`, `step`, `hook` and `beat`. */

const DAY_MS = 86_400_000;
const zones = ['Europe/Berlin', 'America/New_York', 'Asia/Tokyo', 'Australia/Sydney', 'America/Sao_Paulo', 'UTC'];
const teams = ['billing', 'etl', 'ops', 'web'];
const days = ['* * *', '* * MON-FRI', '1,15 * *', 'LB * *', '* * SUN'];

export const drawnName = (at: number): string => `${teams[at % teams.length]}-${at}`;

/** A fifth of the jobs are steps. No job is due within half an hour, so that runs don't disturb the figures. */
function drawJob(prng: Prng, at: number, firstMinute: number): object {
  const oneOf = (choices: readonly string[]): string => choices[prng.below(choices.length)] ?? '';
  const sometimes = (keys: object, oneIn = 5): object => (prng.below(oneIn) === 0 ? keys : {});
  const hours = oneOf([String(prng.below(24)), String(prng.below(24)), '*', '8-18', '*/4']);
  const scheduled = {
    schedule: `${(firstMinute + prng.below(20)) % 60} ${hours} ${oneOf(days)}`,
    timezone: oneOf(zones),
    ...sometimes({ calendars: { except: ['holidays'] } }),
    ...sometimes({ calendars: { only: ['season'] } }, 10),
    ...(hours === '*' ? sometimes({ hours: '06:00-22:00' }, 2) : {}),
  };
  const isStep = at % 5 === 4;
  const hasInstances = at % 20 === 1;
  return {
    name: drawnName(at),
    owner: `team-${prng.below(12)}`,
    ...(isStep
      ? { after: at % 10 === 9 ? { jobs: [drawnName(at - 1), drawnName(at - 2)] } : drawnName(at - 1) }
      : scheduled),
    ...(hasInstances ? { per_node: true, tags: { region: 'global' } } : {}),
    command: prng.below(10) === 0 ? `echo cannot open table t${prng.below(7)}; exit 1` : `echo processed ${at} rows`,
    ...sometimes({ env_secrets: { PASSWORD: 'database' } }),
    ...sometimes({ timeout: '10m', concurrency: 'forbid', env: { SHARD: `s${prng.below(16)}` } }),
    ...sometimes({ pool: 'database' }, 10),
  };
}

const datesFromNow = (firstDay: number, count: number, step: number): readonly string[] =>
  Array.from({ length: count }, (_, at) =>
    new Date(Date.now() + (firstDay + at * step) * DAY_MS).toISOString().slice(0, 10),
  );

/** Writes the files that the rows name into `folder`. */
export function writeEstate(folder: string, size: number, seed: number): void {
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  };
  const minute = new Date().getUTCMinutes() + 35;
  const known = [
    { name: 'work', schedule: `${minute % 60} 3 * * *`, command: 'echo done', retention: { count: 10_000 } },
    { name: 'broken', schedule: `${minute % 60} 4 * * *`, command: 'exit 1' },
    { name: 'step', after: 'broken', command: 'true' },
    { name: 'hook', trigger: { from: 'url' }, command: 'true' },
    { name: 'beat', schedule: `${minute % 60} 5 * * *`, heartbeat: {} },
  ];
  const calendars = { holidays: datesFromNow(3, 60, 30), season: datesFromNow(0, 250, 1) };
  write('base.yaml', stringify({ format: 'carillon/v1', calendars, pools: { database: 4 }, jobs: known }));
  for (const [name, firstMinute] of [
    ['jobs', minute],
    ['moved', minute + 1],
  ] as const) {
    const prng = new Prng(seed);
    for (let at = 0; at < size; at += 1)
      write(`${name}/${teams[at % teams.length]}/${drawnName(at)}.yaml`, stringify(drawJob(prng, at, firstMinute)));
  }
  const links = Array.from({ length: Math.ceil(size / 6) }, (_, at) =>
    at === 0 ? { schedule: '@manually' } : { after: `link-${at - 1}` },
  );
  write('chain.yaml', stringify(links.map((keys, at) => ({ name: `link-${at}`, command: 'true', ...keys }))));
  write('season.txt', datesFromNow(1, 250, 1).join('\n'));
  write(
    'crontab',
    Array.from({ length: size }, (_, at) => `${at % 60} */${1 + (at % 5)} * * * report ${at}\n`).join(''),
  );
}
