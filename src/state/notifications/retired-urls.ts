const teamsConnector = /\bhttps:\/\/(?:[\w.-]+\.webhook\.office\.com|outlook\.office(?:365)?\.com\/webhook)(?![\w.-])/i;

/** Returns a note if one of the texts contains the URL of a service that was shut down. The URL itself is a secret. */
export function describeRetiredUrl(texts: readonly string[]): string | null {
  if (!texts.some((text) => teamsConnector.test(text))) return null;
  return 'Microsoft has retired the URLs of Teams connectors, such as those at webhook.office.com. Create a webhook with Workflows in Teams, and add it in Settings with the template Microsoft Teams';
}
