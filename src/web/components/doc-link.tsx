import type { ReactNode } from 'react';
import { Link } from 'wouter';

interface Props {
  /** Path of the page in the documentation, such as `api/jobs#retry`. */
  readonly page: string;
  readonly children: ReactNode;
}

/** A link to the documentation that belongs to the installed version. */
export const DocLink = ({ page, children }: Props) => (
  <Link className="link" href={`/docs/${page}`}>
    {children}
  </Link>
);
