import { useQuery } from '@tanstack/react-query';
import type { Operations } from '../../../dist/api-types.d.ts';
import { request } from '../api/client.ts';
import { countText, locale } from '../format/formats.ts';
import { Diff } from './diff.tsx';

/** The jobs and their new settings. */
export type Edit = NonNullable<Operations['POST /v1/bulk-changes/preview']['body']>;
type Preview = Operations['POST /v1/bulk-changes/preview']['answer'];

/** Requests what a bulk change would change. `edit` is null while no setting is selected. */
export const useEditPreview = (edit: Edit | null) =>
  useQuery({
    queryKey: ['bulk change preview', edit],
    queryFn: async ({ signal }) =>
      edit === null ? null : (await request('POST /v1/bulk-changes/preview', { body: edit, signal })).body,
    gcTime: 0,
    retry: false,
    placeholderData: (before) => (edit === null ? null : before),
  });

/** Number of jobs that are listed by name. */
const listed = 3;

function Names({ names, jobs }: { readonly names: readonly string[]; readonly jobs: number }) {
  const shown = names.slice(0, listed);
  return (
    <h3 title={names.join(', ')}>
      {shown.join(', ')}
      {jobs > shown.length && ` and ${(jobs - shown.length).toLocaleString(locale)} more`}
    </h3>
  );
}

/** Shows the differences of a bulk change. Jobs with the same differences are listed together. */
export function EditPreview({ preview }: { readonly preview: Preview }) {
  const { jobs, changed, refused, changes, problems } = preview;
  const unchanged = jobs - changed - refused;
  const others = changed - changes.reduce((sum, group) => sum + group.jobs, 0);
  return (
    <div className="edit-preview">
      {problems.map(({ problem, ...group }) => (
        <section key={problem}>
          <Names {...group} />
          <p className="failed wraps">Can't be changed: {problem}</p>
        </section>
      ))}
      {changes.map(({ settings, ...group }) => (
        <section key={group.names[0]}>
          <Names {...group} />
          <Diff settings={settings} />
        </section>
      ))}
      {preview.notes?.map((note) => (
        <p key={note} className="wraps">
          {note}.
        </p>
      ))}
      {others > 0 && <p className="quiet">{countText(others, 'job')} with other differences</p>}
      {unchanged > 0 && <p className="quiet">{countText(unchanged, 'job')} already up to date</p>}
    </div>
  );
}
