import { useQuery } from '@tanstack/react-query';
import { useEffect, useRef } from 'react';
import { Link, Redirect, useLocation, useParams } from 'wouter';
import { useLocationProperty } from 'wouter/use-browser-location';
import { Notice } from '../../components/notice.tsx';
import { useTitle } from '../../components/use-title.ts';
import { Contents } from './contents.tsx';

/** All pages of the documentation, as HTML. They are only loaded when they are opened. */
const pages = import.meta.glob<string>('../../../../docs/**/*.md', { import: 'default' });
const loaderOf = (path: string) => pages[`../../../../docs/${path}.md`];

/** Shows a page of the documentation that belongs to the installed version. */
export default function DocsPage() {
  const { '*': path = '' } = useParams();
  const hash = useLocationProperty(() => location.hash);
  if (path === '') return <Redirect replace to="/docs/README" />;
  if (loaderOf(path) === undefined) {
    return (
      <Notice isBad isPage title="This page doesn't exist.">
        <Link href="/docs/README">Show all pages</Link>
      </Notice>
    );
  }
  return (
    <div className="manual">
      <Contents path={path} />
      <Article path={path} heading={hash.slice(1)} />
    </div>
  );
}

function Article({ path, heading }: { readonly path: string; readonly heading: string }) {
  const { data } = useQuery({ queryKey: ['documentation', path], queryFn: () => loaderOf(path)?.() ?? null });
  const [, navigate] = useLocation();
  const article = useRef<HTMLElement>(null);
  useTitle(/<h1[^>]*>(.*?)<\/h1>/.exec(data ?? '')?.[1]?.replace(/<[^>]*>/g, '') ?? 'Documentation');
  useEffect(() => {
    const { current } = article;
    if (current === null || !data) return;
    current.innerHTML = data;
    // Links to other pages of the documentation don't load the whole web interface again.
    const follow = (event: MouseEvent): void => {
      const link = event.target instanceof Element ? event.target.closest('a') : null;
      const address = link?.getAttribute('href') ?? '';
      if (!address.startsWith('docs/') || event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      navigate(`/${address}`);
    };
    current.addEventListener('click', follow);
    return () => current.removeEventListener('click', follow);
  }, [data, navigate]);
  useEffect(() => {
    if (!data) return;
    if (heading === '') window.scrollTo(0, 0);
    else document.getElementById(heading)?.scrollIntoView();
  }, [data, heading]);
  return <article className="documentation" ref={article} />;
}
