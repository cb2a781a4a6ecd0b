import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { useMay } from '../api/offers.ts';

/** A link to the page Crontabs. It is left out for users who may not read crontabs. */
export const CrontabsLink = ({ children }: { readonly children: ReactNode }) =>
  useMay('GET /v1/crontabs') ? (
    <Link className="button" href="/crontabs">
      {children}
    </Link>
  ) : null;
