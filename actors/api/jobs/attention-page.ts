import type { JobName } from '../../../src/common/units.ts';
import type { JobQuery } from '../../../src/state/machine/reads.ts';
import { type Attention, type AttentionServices, readAttention } from '../problems/attention/rows.ts';
import type { Header } from '../server/http.ts';
import type { Services } from '../server/services.ts';
import type { NamePage } from './job-index/job-index.ts';

const leadingGroups = ['open', 'acknowledged'] as const;

export const groupSizesHeader = 'Carillon-Attention';

export interface AttentionPage extends NamePage {
  readonly header: Header;
  /** Returns the additional properties of a job. */
  readonly propertiesOf: (name: JobName) => ReturnType<typeof attentionJson>;
}

const attentionJson = ({ rowOfJob, undone }: Attention, name: JobName) => ({
  attention: rowOfJob.get(name)?.group,
  runs_not_done: undone.get(name)?.runs,
});

/** Passes a page of jobs to `done`, of a list that begins with the jobs that need attention. */
export function readAttentionPage(
  services: AttentionServices & Pick<Services, 'jobPage' | 'jobIndex'>,
  query: JobQuery,
  done: (page: AttentionPage) => void,
): void {
  readAttention(services, { prefix: query.prefix, owner: query.owner ?? '' }, (attention) => {
    const jobs = [...attention.rowOfJob];
    const groups = leadingGroups.map((wanted) => jobs.filter(([, row]) => row.group === wanted).map(([name]) => name));
    const respond = ({ total, names }: NamePage, sizes: readonly number[]): void =>
      done({
        total,
        names,
        header: [groupSizesHeader, sizes.join()],
        propertiesOf: (name) => attentionJson(attention, name),
      });
    // A plain list needn't wait for the index, which a server takes some seconds to read after its start.
    if (groups.every(({ length }) => length === 0)) return services.jobPage(query, (page) => respond(page, [0, 0]));
    services.jobIndex((index) => {
      const page = index.groupedPage(query, groups);
      respond(page, page.sizes);
    });
  });
}
