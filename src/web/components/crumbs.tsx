import { Fragment } from 'react';
import { Link } from 'wouter';
import { Icon } from './icon.tsx';

interface Props {
  /** The pages above this one, from the top. */
  readonly above: readonly (readonly [label: string, href: string])[];
  readonly here: string;
}

/** Breadcrumbs, above the title of a page. */
export const Crumbs = ({ above, here }: Props) => (
  <nav className="crumbs" aria-label="Breadcrumbs">
    {above.map(([label, href]) => (
      <Fragment key={href}>
        <Link href={href}>{label}</Link>
        <Icon name="right" />
      </Fragment>
    ))}
    <span aria-current="page">{here}</span>
  </nav>
);
