import { queryOptions, useQuery } from '@tanstack/react-query';
import type { Operations } from '../../../../../dist/api-types.d.ts';
import { request } from '../../../api/client.ts';
import { Confirm } from '../../../components/confirm.tsx';
import { Icon } from '../../../components/icon.tsx';
import { useDebounced } from '../../../components/use-debounced.ts';
import { capital, locale } from '../../../format/formats.ts';
import { bodyOf, type Draft } from './draft.ts';

export type Rehearsal = Operations['POST /v1/rehearsals']['answer'];

/** Requests a comparison between the runs of the edited job and those of the stored one. */
export const rehearsalOf = (draft: Draft) =>
  queryOptions({
    queryKey: ['rehearsal', draft],
    queryFn: async ({ signal }) => (await request('POST /v1/rehearsals', { body: bodyOf(draft), signal })).body,
    retry: false,
    gcTime: 10_000,
  });

/** Shows how the changes affect the number of runs, and whether runs will overlap. */
export function Effects({ draft }: { readonly draft: Draft }) {
  const { data } = useQuery({ ...rehearsalOf(useDebounced(draft)), placeholderData: (before) => before });
  if (data === undefined || data.effects.length === 0) return null;
  return (
    <section className="card" aria-labelledby="effects">
      <div className="section-head">
        <h2 id="effects">Effect on runs</h2>
      </div>
      {data.effects.map((effect, index) =>
        (index === 0 && data.needs_confirmation) || data.warnings.includes(effect) ? (
          <p key={effect} className="late state wraps">
            <Icon name="warning" />
            {capital(effect)}
          </p>
        ) : (
          <p key={effect}>{capital(effect)}</p>
        ),
      )}
    </section>
  );
}

interface Props {
  readonly rehearsal: Rehearsal;
  readonly onConfirm: () => void;
  readonly onClose: () => void;
}

/** Asks for a confirmation if the job would run so much more often that it is probably a mistake. */
export function ConfirmMoreRuns({ rehearsal: { job, after, effects }, onConfirm, onClose }: Props) {
  return (
    <Confirm
      title={`Run ${job} ${after.runs_per_day.toLocaleString(locale)} times a day?`}
      label="Save changes"
      onConfirm={onConfirm}
      onClose={onClose}
    >
      {effects.map((effect) => (
        <p key={effect}>{capital(effect)}.</p>
      ))}
    </Confirm>
  );
}
