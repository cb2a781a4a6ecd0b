import { useQuery } from '@tanstack/react-query';
import { lazy } from 'react';
import { useParams, useSearchParams } from 'wouter';
import { request } from '../../../api/client.ts';
import { useRefusal } from '../../../api/session.ts';
import { usePlacement } from '../../../api/targets.ts';
import { Notice } from '../../../components/notice.tsx';
import { type Placement, writeRunOn } from '../../../format/run-on.ts';
import { usualRepeat, writeRepeat } from '../../../format/schedule-text.ts';
import { ownZone } from '../../../format/zone.ts';
import { copyOf, type Draft, draftOf } from './draft.ts';
import { Editor } from './editor.tsx';
import { MissingSecretDialog } from './warnings.tsx';

const ReadOnly = lazy(() => import('./read-only.tsx'));

/**
 * Returns the initial settings of a new job. It runs on one node, even if the cluster runs jobs without tags on all
 * nodes.
 */
const newJob = (parent: string | null, placement: Placement): Draft => ({
  ...(parent === null ? { schedule: writeRepeat(usualRepeat), timezone: ownZone } : { parent_job: parent }),
  executor: 'shell',
  tags: writeRunOn({ count: 1, tags: {} }, placement),
});

/** The form for a new job, which is either empty or a copy of another job. */
function NewJob() {
  const [parameters] = useSearchParams();
  const from = parameters.get('from');
  const parent = parameters.get('parent');
  const refusal = useRefusal('operator');
  const placement = usePlacement();
  if (refusal !== null) {
    return (
      <Notice isPage title="You can't create jobs.">
        {refusal}.
      </Notice>
    );
  }
  if (from !== null) return <Loaded name={from} isCopy />;
  if (placement === null) return null;
  return <Editor key={parent ?? ''} before={null} start={newJob(parent, placement)} />;
}

export default function EditJob() {
  const { name } = useParams();
  return (
    <>
      {name === undefined ? <NewJob /> : <Loaded key={name} name={name} isCopy={false} />}
      <MissingSecretDialog />
    </>
  );
}

function Loaded({ name, isCopy }: { readonly name: string; readonly isCopy: boolean }) {
  // The form also needs the cluster's settings for jobs without tags. They are loaded in parallel with the job, because
  // the form's fields would move if these settings arrived later.
  usePlacement();
  const refusal = useRefusal('operator', isCopy ? undefined : name);
  const { data, error } = useQuery({
    queryKey: ['edited job', name],
    queryFn: async ({ signal }) => draftOf((await request('GET /v1/jobs/{job}', { path: { job: name }, signal })).body),
    gcTime: 0,
  });
  if (error !== null) {
    return (
      <Notice isBad isPage title={`Couldn't load ${name}.`}>
        {error.message}
      </Notice>
    );
  }
  if (data === undefined) return null;
  if (refusal !== null) return <ReadOnly name={name} job={data} refusal={refusal} />;
  if (isCopy) return <Editor before={null} start={copyOf(data)} />;
  return <Editor before={data} start={data} />;
}
