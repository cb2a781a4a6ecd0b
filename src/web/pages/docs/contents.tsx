import { useState } from 'react';
import { Link } from 'wouter';
import { SearchField } from '../../components/search-field.tsx';
import { excerptOf, titleOf } from './sections.ts';
import { useFoundSections } from './use-sections.ts';

interface Part {
  readonly title: string;
  readonly pages: readonly { readonly address: string; readonly title: string }[];
}

const [parts = []] = Object.values(
  import.meta.glob<readonly Part[]>('../../../../docs/README.md', {
    import: 'default',
    query: '?contents',
    eager: true,
  }),
);

const shownResults = 20;

/** Lists the pages of the documentation or, during a search, the matching sections. */
export function Contents({ path }: { readonly path: string }) {
  const [text, setText] = useState('');
  const search = text.trim();
  const found = useFoundSections(search);
  return (
    <nav className="contents" aria-label="Documentation">
      <SearchField label="Search the documentation" placeholder="Search" value={text} onChange={setText} />
      {search === '' ? (
        <div className="parts">
          {parts.map(({ title, pages }) => (
            <details key={title} open={pages.some(({ address }) => address === `docs/${path}`)}>
              <summary>{title}</summary>
              <ul>
                {pages.map((page) => (
                  <li key={page.address}>
                    <Link href={`/${page.address}`} aria-current={page.address === `docs/${path}` ? 'page' : undefined}>
                      {page.title}
                    </Link>
                  </li>
                ))}
              </ul>
            </details>
          ))}
        </div>
      ) : (
        <ul aria-label="Results">
          {found?.slice(0, shownResults).map((section) => (
            <li key={section.address}>
              <Link href={`/${section.address}`}>{titleOf(section)}</Link>
              <p className="quiet">{excerptOf(section, search)}</p>
            </li>
          ))}
        </ul>
      )}
      <p className="quiet" role="status">
        {search !== '' && found?.length === 0 && 'No results'}
      </p>
    </nav>
  );
}
