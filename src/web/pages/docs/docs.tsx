import { useQuery } from '@tanstack/react-query';
import { useEffect, useRef } from 'react';
import { Link, useLocation, useParams } from 'wouter';
import { Notice } from '../../components/notice.tsx';
import { useTitle } from '../../components/use-title.ts';

/** All pages of the documentation, as HTML. They are only loaded when they are opened. */
const pages = import.meta.glob<string>('../../../../docs/**/*.md', { import: 'default' });

/** Shows a page of the documentation that belongs to the installed version. */
export default function DocsPage() {
  const { '*': path = '' } = useParams();
  const load = pages[`../../../../docs/${path}.md`];
  const { data } = useQuery({ queryKey: ['documentation', path], queryFn: () => load?.() ?? null });
  const [, navigate] = useLocation();
  const article = useRef<HTMLElement>(null);
  useTitle(/<h1[^>]*>(.*?)<\/h1>/.exec(data ?? '')?.[1]?.replace(/<[^>]*>/g, '') ?? 'Documentation');
  useEffect(() => {
    const { current } = article;
    if (current === null || !data) return;
    current.innerHTML = data;
    showHeading(location.hash.slice(1));
    // Links to other pages of the documentation don't load the whole web interface again.
    const follow = (event: MouseEvent): void => {
      const link = event.target instanceof Element ? event.target.closest('a') : null;
      const address = link?.getAttribute('href') ?? '';
      if (!address.startsWith('docs/') || event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      navigate(`/${address}`);
      showHeading(address.split('#')[1] ?? '');
    };
    current.addEventListener('click', follow);
    return () => current.removeEventListener('click', follow);
  }, [data, navigate]);
  if (load === undefined) {
    return (
      <Notice isBad isPage title="This page doesn't exist.">
        <Link href="/docs/README">Show the guide</Link>
      </Notice>
    );
  }
  return <article className="documentation" ref={article} />;
}

const showHeading = (id: string): void => document.getElementById(decodeURIComponent(id))?.scrollIntoView();
