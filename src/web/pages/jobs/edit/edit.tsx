import { useQuery } from '@tanstack/react-query';
import { lazy } from 'react';
import { useParams, useSearchParams } from 'wouter';
import { definedPart } from '../../../../state/jobs/definition/defined-part.ts';
import { request } from '../../../api/client.ts';
import { useAllows, useMay } from '../../../api/offers.ts';
import { usePlacement } from '../../../api/targets.ts';
import { Notice } from '../../../components/notice.tsx';
import { copyOf } from './draft.ts';
import { Editor } from './editor.tsx';
import { newChild, newJob } from './new-job.ts';
import { MissingSecretDialog } from './warnings.tsx';

const ReadOnly = lazy(() => import('./read-only.tsx'));

/** The form for a new job, which is empty, or a copy or a child of another job. */
function NewJob() {
  const [parameters] = useSearchParams();
  const from = parameters.get('from');
  const parent = parameters.get('parent');
  const mayCreate = useMay('POST /v1/jobs');
  const placement = usePlacement();
  if (mayCreate === undefined) return null;
  if (!mayCreate)
    return (
      <Notice isPage title="You can't create jobs.">
        It requires the operator role.
      </Notice>
    );
  if (from !== null) return <Loaded name={from} purpose="copy" />;
  if (parent !== null) return <Loaded key={parent} name={parent} purpose="child" />;
  if (placement === null) return null;
  return <Editor before={null} start={newJob(placement)} />;
}

export default function EditJob() {
  const { name } = useParams();
  return (
    <>
      {name === undefined ? <NewJob /> : <Loaded key={name} name={name} purpose="edit" />}
      <MissingSecretDialog />
    </>
  );
}

/** `purpose`: whether the form edits the loaded job, or creates a copy or a child of it. */
function Loaded({ name, purpose }: { readonly name: string; readonly purpose: 'edit' | 'copy' | 'child' }) {
  // The form also needs the cluster's settings for jobs without tags. They are loaded in parallel with the job, because
  // the form's fields would move if these settings arrived later.
  const placement = usePlacement();
  const mayEdit = useAllows(name, 'edit');
  const { data, error } = useQuery({
    queryKey: ['edited job', name],
    queryFn: async ({ signal }) => {
      const { body } = await request('GET /v1/jobs/{job}/version', { path: { job: name }, signal });
      return { job: definedPart(body.job), version: body.version };
    },
    gcTime: 0,
  });
  const { data: isApplied, isLoading } = useQuery({
    queryKey: ['applied job', name],
    enabled: purpose === 'edit',
    queryFn: async ({ signal }) =>
      (await request('GET /v1/jobs/{job}/changes', { path: { job: name }, signal })).body[0]?.applied === true,
    gcTime: 0,
    // The form also works without this answer, and must not wait for further attempts.
    retry: false,
  });
  if (error !== null) {
    return (
      <Notice isBad isPage title={`Couldn't load ${name}.`}>
        {error.message}
      </Notice>
    );
  }
  if (data === undefined || isLoading || mayEdit === undefined) return null;
  const { job, version } = data;
  if (!mayEdit && purpose === 'edit')
    return <ReadOnly name={name} job={job} refusal="It requires the operator role for this job" />;
  if (purpose === 'child')
    return placement && <Editor before={null} original={name} start={newChild(job, placement)} />;
  if (purpose === 'copy') return <Editor before={null} original={name} start={copyOf(job)} />;
  return <Editor before={job} version={version} start={job} isApplied={isApplied === true} />;
}
