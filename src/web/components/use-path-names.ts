import { useParams } from 'wouter';

/** The router decodes paths with `decodeURI`, which leaves these characters encoded, such as the `@` of an instance. */
const reserved = /%(?:2[346BCF]|3[ABDF]|40)/gi;

/** Returns the names in the path of the page. */
export function usePathNames(): Readonly<Record<string, string | undefined>> {
  const encoded: Readonly<Record<string, string | undefined>> = useParams();
  return Object.fromEntries(
    Object.entries(encoded).map(([key, name]) => [key, name?.replace(reserved, decodeURIComponent)]),
  );
}
