import { useQueryClient } from '@tanstack/react-query';
import { type FormEvent, useState } from 'react';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { useMay } from '../../api/offers.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Problem, Select } from '../../components/dialog-parts.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { listZones } from '../../format/zone.ts';
import { Part, Setting } from './section.tsx';

type Settings = Operations['GET /v1/settings']['answer'];
type Key = keyof Pick<Settings, 'timezone' | 'untagged_jobs' | 'clock_change' | 'catchup_window'>;
type Values = Readonly<Partial<Record<Key, string>>>;

interface Choice {
  readonly key: Key;
  readonly name: string;
  readonly about: string;
  readonly options: readonly (readonly [value: string, label: string])[];
}

const zones = listZones();

const choices: readonly Choice[] = [
  {
    key: 'timezone',
    name: 'Time zone',
    about: "For schedules that don't name one.",
    options: zones.map((zone) => [zone, zone]),
  },
  {
    key: 'untagged_jobs',
    name: 'Jobs without tags',
    about: "Where a job in Dkron's spelling runs if it names no nodes.",
    options: [
      ['one', 'Run on one node'],
      ['all', 'Run on every node'],
    ],
  },
  {
    key: 'clock_change',
    name: 'When clocks change',
    about: 'For a daily job whose time is skipped or repeated.',
    options: [
      ['once', 'Run once'],
      ['wall_clock', 'Follow the clock: skip, or run twice'],
    ],
  },
  {
    key: 'catchup_window',
    name: 'Late runs',
    about: 'How late a run may still start after an outage.',
    options: [
      ['half_interval', 'Until halfway to the next run, but between a minute and an hour'],
      ['minute', 'Up to one minute'],
    ],
  },
];

const recommended: Values = { clock_change: 'once', catchup_window: 'half_interval' };

/** The time zone of the cluster, and what applies to jobs that don't say otherwise. */
export function ClusterDefaults() {
  const { answer, error } = useLiveQuery('GET /v1/settings', { versions: true }, { concerns: () => false });
  return (
    <Part id="cluster" title="Cluster" about="Defaults for jobs that don't set their own." action={null}>
      {answer !== undefined && <DefaultsForm stored={answer.body} />}
      <Problem error={error?.message ?? null} />
    </Part>
  );
}

function DefaultsForm({ stored }: { readonly stored: Settings }) {
  const mayChange = useMay('PUT /v1/settings');
  const client = useQueryClient();
  const [chosen, setChosen] = useState<Values>({});
  const { attempt, error, isBusy } = useAttempt();
  const shownValue = (key: Key): string => chosen[key] ?? stored[key];
  const changed = choices.filter(({ key }) => shownValue(key) !== stored[key]);
  const isUnusual = (key: Key): boolean => key in recommended && shownValue(key) !== recommended[key];
  const save = async (): Promise<void> => {
    try {
      // The API accepts one setting in each request.
      for (const { key } of changed)
        await request('PUT /v1/settings', {
          query: { version: stored.versions?.[key] ?? '' },
          body: { [key]: shownValue(key) },
        });
    } finally {
      await client.invalidateQueries();
    }
    setChosen({});
  };
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    attempt(save);
  };
  return (
    <form className="card flush" onSubmit={submit}>
      {choices.map(({ key, name, about, options }) => {
        const value = shownValue(key);
        const label = options.find(([option]) => option === value)?.[1];
        const advice = options.find(([option]) => option === recommended[key])?.[1].toLowerCase();
        return (
          <Setting key={key} name={name} about={isUnusual(key) ? `${about} Recommended: ${advice}.` : about}>
            {mayChange ? (
              <Select
                aria-label={name}
                value={value}
                options={label === undefined ? [[value, value], ...options] : options}
                onChange={(next) => setChosen({ ...chosen, [key]: next })}
              />
            ) : (
              <span>{label ?? value}</span>
            )}
          </Setting>
        );
      })}
      {mayChange && (
        <div className="card-foot">
          {error === null ? <span>Applies to existing jobs too, without a restart.</span> : <Problem error={error} />}
          <span className="push" />
          {choices.some(({ key }) => isUnusual(key)) && (
            <button className="button" type="button" onClick={() => setChosen({ ...chosen, ...recommended })}>
              Use recommended values
            </button>
          )}
          <ActionButton
            route="PUT /v1/settings"
            className="button main"
            type="submit"
            disabled={isBusy || changed.length === 0}
          >
            Save changes
          </ActionButton>
        </div>
      )}
    </form>
  );
}
