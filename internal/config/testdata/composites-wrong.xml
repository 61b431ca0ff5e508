<broker brokerName="localhost" xmlns="http://activemq.apache.org/schema/core">
  <destinationInterceptors>
    <virtualDestinationInterceptor>
      <virtualDestinations>
        <compositeQueue name="IN">
          <forwardTo>
            <filteredDestination selector="x = " queue="A"/>
            <filteredDestination selector="x = 1"/>
            <filteredDestination queue="A" topic="B"/>
            <topic physicalName="ActiveMQ.Advisory.Queue"/>
          </forwardTo>
        </compositeQueue>
      </virtualDestinations>
    </virtualDestinationInterceptor>
  </destinationInterceptors>
</broker>
