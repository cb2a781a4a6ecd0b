import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { Offered } from './action-button.tsx';

interface Props {
  readonly className: string;
  readonly href: string;
  /** The job that the form changes. Undefined if it creates one. */
  readonly job?: string;
  readonly children: ReactNode;
}

/** A link to the job form. It is left out if the user isn't allowed to save the form. */
export function FormLink({ job, ...link }: Props) {
  return job === undefined ? (
    <Offered route="POST /v1/jobs">
      <Link {...link} />
    </Offered>
  ) : (
    <Offered job={job} action="edit">
      <Link {...link} />
    </Offered>
  );
}
