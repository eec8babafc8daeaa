import { Page } from '../ui/layout.tsx'

export default function StartPage() {
  return <Page title="Start">{null}</Page>
}
