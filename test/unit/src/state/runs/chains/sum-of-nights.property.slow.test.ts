import { expect, it } from 'vitest';
import { Dice } from '../../../../../simulation/model/dice.ts';
import { NightWorld } from '../../../../../support/api/night-world.ts';
import { sampleOf } from '../../../../../support/sample.ts';

const HOUR_MS = 3_600_000;
const START = '2027-03-01T00:00:00Z';
const days = Array.from({ length: 10 }, (_, at) => `03-${String(at + 1).padStart(2, '0')}`);
const parents = ['o', 'p', 'q'];

/** Three daily parents with calendars and offsets, which fail, are slow, paused or disabled, while their join is edited. */
class Nights {
  readonly world = new NightWorld(START);
  readonly lines: string[] = [];
  readonly story: string[] = [];
  /** The days on which somebody has chosen that a parent doesn't run, and those with any other trouble. */
  readonly chosen = new Set<string>();
  readonly troubled = new Set<string>();
  readonly #random: Dice;
  readonly #hours: Readonly<Record<string, number>>;

  constructor(seed: number) {
    const random = new Dice(seed);
    this.#random = random;
    this.#hours = { o: 2, p: random.pick(1, 3, 16), q: random.pick(1, 4) };
    for (const name of parents) {
      const holiday = random.pick(...days.slice(2), '12-24', '12-25');
      this.chosen.add(holiday);
      this.story.push(`${name} at ${this.#hours[name]}, not on ${holiday}`);
      this.world.ask('PUT', `/v1/calendars/${name}`, { days: [`2027-${holiday}`] });
      this.world.save(name, { schedule: `0 0 ${this.#hours[name]} * * *`, calendars: { except: [name] } });
    }
    this.#edit();
    this.world.behaviour = (job, date) => {
      if (job === 'r' || random.between(0, 9) > 0) return undefined;
      const behaviour = random.pick({ fails: true }, { minutes: 200 }, { minutes: 1_200 });
      this.troubled.add(date.slice(0, 5));
      this.story.push(`${job} ${date} ${JSON.stringify(behaviour)}`);
      return behaviour;
    };
  }

  play(day: string): void {
    const { world } = this;
    const name = this.#random.pick(...parents);
    const action = this.#random.pick('edit', 'edit', 'pause', 'disable', 'nothing', 'nothing');
    const atMs = Date.parse(`2027-${day}T00:00Z`) + ((this.#hours[name] ?? 0) - 0.5) * HOUR_MS;
    this.lines.push(...world.until(atMs));
    if (action === 'nothing') return;
    this.story.push(`${day}, before ${name}: ${action}`);
    (action === 'pause' ? this.chosen : this.troubled).add(day);
    // A late result of the night before may still wait, and becomes a cycle if its parent leads now.
    if (action === 'edit') this.troubled.add(days[days.indexOf(day) - 1] ?? day);
    if (action === 'edit') this.#edit();
    if (action === 'pause')
      world.ask('POST', '/v1/schedule-pauses', { selector: { names: [name] }, until: '1h', on_resume: 'skip' });
    // A leader that is disabled at its due time begins no cycle.
    if (action === 'disable' && world.state.job('r').after?.jobs[0] === name) this.chosen.add(day);
    if (action === 'disable') world.save(name, { disabled: true });
    this.lines.push(...world.pass(60));
    if (action === 'disable') world.save(name, { disabled: false });
  }

  /** The parent o stays, so that each night has a due time. */
  #edit(): void {
    const jobs = [...this.#random.pick('op', 'po', 'oq', 'qo', 'opq', 'qpo', 'pqo')];
    const offsets = jobs.includes('p') && this.#hours.p === 16 ? { p: '14h' } : undefined;
    this.story.push(`after ${jobs}`);
    this.world.save('r', { after: { jobs, offsets } });
  }
}

/** In these, an edit makes a parent the leader after its result has lapsed as a spare. */
const rareSeeds = [77, 136];
const seeds = [
  ...new Set([...rareSeeds, ...Array.from({ length: Number(process.env.SIM_SEEDS ?? 30) }, (_, at) => at + 1)]),
];

it.each(sampleOf(seeds, 10))('each night of a join is done once, listed, or left out by choice (seed %i)', (seed) => {
  const nights = new Nights(seed);
  for (const day of days) nights.play(day);
  const runs = [...nights.lines, ...nights.world.pass(72 * 60)].filter((line) => line.startsWith('r '));
  const listed = nights.world.notDone();
  const wrong = days.flatMap((day) => {
    const done = runs.filter((line) => line.startsWith(`r ${day}`));
    const sum = done.length + listed.filter((line) => line.startsWith(`r ${day}`)).length;
    if (done.some((line) => line.match(/\d\d-\d\d/g)?.some((input) => input !== day))) return `${done} mixes days`;
    if (sum > 1 || (sum === 0 && !nights.chosen.has(day))) return `${day} counts ${sum} times`;
    return sum > done.length && !nights.troubled.has(day) ? `${day} is listed without a reason` : [];
  });
  expect(wrong.join(), nights.story.join('; ')).toBe('');
});
