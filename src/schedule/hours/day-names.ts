const names = ['MONDAY', 'TUESDAY', 'WEDNESDAY', 'THURSDAY', 'FRIDAY', 'SATURDAY', 'SUNDAY'] as const;

/** Returns 0 for Monday, and so on. The name may be abbreviated to `minLetters`. Null if it is not the name of a day. */
export function dayOfName(name: string, minLetters = 3): number | null {
  const day = names.findIndex((full) => full.startsWith(name.toUpperCase()));
  return day === -1 || name.length < minLetters ? null : day;
}

export const nameOfDay = (day: number): string => names[day]?.slice(0, 3) ?? '';
