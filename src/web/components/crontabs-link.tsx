import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { useRefusal } from '../api/session.ts';

/** A link to the page Crontabs. It is left out for users who may not read crontabs. */
export const CrontabsLink = ({ children }: { readonly children: ReactNode }) =>
  useRefusal('admin') === null ? (
    <Link className="button" href="/crontabs">
      {children}
    </Link>
  ) : null;
