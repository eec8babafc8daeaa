import { Page } from '../ui/layout.tsx'

export default function StationsPage() {
  return <Page title="Stations">{null}</Page>
}
