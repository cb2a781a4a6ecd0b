import { catchupWindowOf } from '../../../src/state/schedules/catchup.ts';
import { type Services, untaggedRule } from '../server/services.ts';

type Reads = Pick<Services, 'rules' | 'state' | 'cluster'>;

/**
 * Tells the operator of a new cluster which of Dkron's defaults it has, because the manual describes the recommended
 * ones. The first leader stores the defaults together with the time zone, so a server finds no time zone only once.
 */
export class DefaultsNotice {
  readonly #services: Reads;
  #isDue: boolean;

  constructor(services: Reads) {
    this.#services = services;
    this.#isDue = services.state.timezone() === null;
  }

  /** Returns the line for the log when the cluster has just got its defaults. Otherwise null. */
  take(): string | null {
    const services = this.#services;
    if (!this.#isDue || services.state.timezone() === null) return null;
    this.#isDue = false;
    const effects = [
      untaggedRule(services) === 'all' && 'jobs without tags run on every node',
      services.rules.defaultClockChange() === 'wall_clock' && 'a clock change can skip or repeat a run',
      catchupWindowOf(services.state.timezone()) === 'minute' && 'a run that is over a minute late is missed',
    ].filter((effect) => effect !== false);
    if (effects.length === 0) return null;
    return `this cluster has Dkron's defaults: ${effects.join('; ')}. To change them, open Settings in the web interface, or use \`carillon settings\``;
  }
}
