import { useLocation } from 'wouter';
import { useAllows } from '../../../api/offers.ts';
import { Notice } from '../../../components/notice.tsx';
import { jobPath } from '../../../format/job-state.ts';
import type { ActionKind, Refused } from './use-job-actions.ts';

interface Props {
  readonly refused: Refused | null;
  readonly start: (kind: ActionKind, jobs: readonly string[]) => void;
  readonly forget: () => void;
}

/** Shows why the server refused an action, with a button for what the user can do about it. */
export function Refusal({ refused, start, forget }: Props) {
  const [, navigate] = useLocation();
  const mayEnable = useAllows(refused?.code === 'job_disabled' ? (refused.job ?? undefined) : undefined, 'enable');
  if (refused === null) return null;
  const { title, message, code, job } = refused;
  const path = jobPath(job ?? '');
  const goTo = (label: string, to: string) => ({ label, run: () => navigate(to) });
  const remedies: Readonly<Record<string, { readonly label: string; readonly run: () => void }>> =
    job === null
      ? {}
      : {
          ...(mayEnable && { job_disabled: { label: 'Enable', run: () => start('enable', [job]) } }),
          run_invalid: goTo('Enter parameters', `${path}?with=`),
          has_dependents: goTo('Show chain', `${path}/chain`),
          no_targets: goTo('View nodes', '/nodes'),
        };
  return (
    <Notice isBad title={title} action={remedies[code] ?? { label: 'Close', run: forget }}>
      {message}
    </Notice>
  );
}
